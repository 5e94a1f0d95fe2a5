"""The disaster test: regions, backups, rotation and an operator under faults. See docs/develop/disasters.md.

| module | job |
| --- | --- |
| `__main__`, `run` | the command line, and the run of one script |
| `script`, `generator` | the format of steps, and the steps of a seed |
| `site`, `world`, `setup` | one cluster, all clusters with their roles, and their first contents |
| `workload`, `reader` | the calls of clients, and reading what a cluster serves |
| `faults`, `damage` | faults of processes, links and clocks, and faults in files |
| `commands`, `restores` | the commands that the operator decides to run |
| `advice`, `plans` | the fixes that `status` prints, and what a confirmed plan has named |
| `settling` | the return to green regions |
| `ledger` | the checks |
| `expected`, `coverage` | the known failures, and which commands have met which faults |
"""
