"""An import-linter contract for rules that apply to every module."""

from importlinter import Contract, ContractCheck, output


class ModuleRules(Contract):
    """No module is part of an import cycle or imports another package's private module."""

    def check(self, graph, verbose):  # noqa: ARG002
        ours = {module for module in graph.modules if module.startswith("alkstore_")}
        problems = []
        for module in sorted(ours):
            for imported in ours & graph.find_modules_directly_imported_by(module):
                if chain := graph.find_shortest_chain(imported, module):
                    problems.append("cycle: " + " -> ".join((module, *chain)))
                if "._" in imported and imported.split(".")[0] != module.split(".")[0]:
                    problems.append(f"private: {module} -> {imported}")
        return ContractCheck(kept=not problems, metadata={"problems": problems})

    def render_broken_contract(self, check):
        for problem in check.metadata["problems"]:
            output.print_error(problem)
