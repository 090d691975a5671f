"""A deletion does not wait until the coordinators have saved the groups' offsets of its topic."""

import json

from .wait import wait_until


def wait_for_groups(log_dirs, topic):
    """Returns once the files of all coordinators are in these directories, or at once if there are no coordinators."""

    def are_saved():
        notes = [note for d in log_dirs for note in d.glob(f"{topic}-0.groups*/sluice.removed")]
        ends = [json.loads(note.with_name("sluice.groups").read_text().splitlines()[-1]) for note in notes]
        return ends and len({p for end in ends for p in end["covered"]}) == ends[0]["coordinators"]

    if any((d / "__consumer_offsets-0").exists() for d in log_dirs):
        wait_until(are_saved, 60, "the groups' offsets to be saved")
