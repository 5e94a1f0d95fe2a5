"""Records acknowledged calls, and checks what clusters serve against them.

This package does no I/O, and imports neither the product nor the rest of the harness.
"""
