"""A view that enqueues a job, and one that describes the process."""

import json
import os
import time
from itertools import cycle

from django.db import connection, transaction
from django.http import HttpRequest, JsonResponse
from django.urls import path

from benchmarks.peers.django_site.tasks import ENQUEUE

_calls = cycle(ENQUEUE)


@transaction.atomic
def enqueue(request: HttpRequest) -> JsonResponse:
    """Enqueue a job of the next task, and return how long the call took."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1")  # Otherwise the enqueue would also pay for BEGIN.
    call, arguments = next(_calls), json.loads(request.body)
    start = time.perf_counter()
    call(**arguments)
    return JsonResponse({"seconds": time.perf_counter() - start})


def process(_: HttpRequest) -> JsonResponse:
    """Return the process id, and the CPU time of all threads since the fork."""
    return JsonResponse({"pid": os.getpid(), "cpu": time.process_time()})


urlpatterns = [path("enqueue", enqueue), path("process", process)]
