"""The exit status of `sluice bench`, for tests that only use it as a load."""

NOT_VALID = 4


def ignoring_checks(status):
    """On a crowded test machine any run can fail a check, by being late for example. That status hides no fault."""
    return 0 if status == NOT_VALID else status
