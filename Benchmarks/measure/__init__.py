"""The measurements of ./Benchmarks/run. `rows` lists them, and names the function that implements each."""
