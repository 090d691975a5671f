"""Tests of tests/clients/cluster."""
