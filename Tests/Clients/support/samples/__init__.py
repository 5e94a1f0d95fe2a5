"""Makes and reads the samples of what a release stored: see docs/develop/formats.md."""
