"""Read what is stored about jobs, workflows and workers, to describe them."""
