"""What ./Benchmarks/run measures: one table from one run on one machine.

| module | what it does |
| --- | --- |
| `__main__` | the options, and which parts are run |
| `load`, `table` | wrk with signed requests; what is printed |
| `fleet`, `fleet_peers`, `fleet_turn`, `fleet_rows` | the main benchmark: a fleet's secrets in Conclave, Vault and etcd; one turn of load; the rows |
| `sizing` | what a cluster needs for so many clients, calculated from those rows |
| `single`, `peers`, `sizes` | one node, beside nginx and moto, and with more and more secrets |
| `releases` | what a request costs, beside the release before this one |
| `idle` | what a leader costs that nobody asks for anything |
| `clusters` | three nodes of ours |
"""
