"""A real cluster under faults, with clients that write down what they saw.

| module | what it does |
| --- | --- |
| `__main__` | one run: start, faults and clients, final reading, check, report |
| `system` | commands, waiting, undoing |
| `network`, `proxy` | where nodes live, and what cuts them apart |
| `disk`, `clock` | what fills or slows a node's disk, and moves its clock |
| `images` | what reverts or clones a node's disk |
| `program`, `node`, `cluster` | the executable, one process of it, and the cluster that they make |
| `nemesis`, `partitions`, `operators`, `hidden_faults`, `regions`, `schedule` | the faults, and when they come |
| `sessions`, `clients`, `bench`, `objects`, `replica`, `worker`, `history` | the workload over the AWS API |
| `all_clears`, `application` | whether a node that calls itself healthy serves an application |
| `final` | what every node must show when all is healed |
| `trail`, `sink` | what the audit trail and its sink must have |
| `deletions` | what is scheduled for deletion, and must outlast a wrong clock |
| `replica_check` | what replicas in another region promise |
| `measures`, `report`, `timeline` | what is said about the run |
| `disasters` | a separate run, of regions, backups, rotation and the operator together |
"""
