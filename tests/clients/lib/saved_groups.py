"""A deletion does not wait until the coordinators have saved the groups' offsets of its topic."""

from .wait import wait_until


def wait_for_groups(log_dirs, topic):
    """Each of these directories is that of a broker which coordinates a group with offsets of the topic."""
    wait_until(lambda: all(list(d.glob(f"{topic}-0.groups*-delete")) for d in log_dirs), 60, "the groups' offsets to be saved")
