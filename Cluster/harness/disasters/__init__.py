"""The disaster test: regions, backups, rotation and an operator under faults. See docs/develop/disasters.md.

| module | job |
| --- | --- |
| `__main__`, `run` | the command line, and the run of one script |
| `script`, `generator`, `guard_scripts` | the format of steps, and the steps of a seed |
| `site`, `world`, `setup` | one cluster, all clusters with their roles, and their first contents |
| `workload`, `reader` | the calls of clients, and reading what a cluster serves |
| `faults`, `damage` | faults of processes, links and clocks, and faults in files |
| `machines` | disk images, reverts and clones |
| `survivors` | `cluster recover`, a salvage, and the return of the nodes that they gave up |
| `rescue` | what the operator saves from those nodes |
| `all_clears` | what a healthy node and a green cluster promise to an application |
| `commands`, `restores` | the commands that the operator decides to run |
| `guards`, `replacement` | the commands that could stop the application, and a new cluster for a lost primary |
| `advice` | the fixes that `status` prints, and the steps in a command's message |
| `recoveries`, `plans` | resuming, rejoining and repairing, and what a confirmed plan has named |
| `succession` | a returning original, and a copy that is resumed by mistake |
| `settling` | the return to green regions |
| `ledger` | the checks |
| `coverage` | which commands have met which faults |
"""
