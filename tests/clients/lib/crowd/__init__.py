"""The parts of tests/clients/crowd."""
