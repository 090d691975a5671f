"""What a crowded machine does now and then, made frequent: a random broker stands still. It brings a test's races to light."""

import contextlib
import random
import signal
import threading


@contextlib.contextmanager
def stalls(ctx, longest):
    """Of up to `longest` seconds, most of them far shorter, for half of the time. 0: none."""
    over = threading.Event()

    def a_while():
        return over.wait(longest * random.random() ** 4)

    def trouble():
        while not a_while():
            if proc := ctx.brokers and random.choice(ctx.brokers).proc:
                proc.send_signal(signal.SIGSTOP)
                a_while()
                proc.send_signal(signal.SIGCONT)

    if longest:
        threading.Thread(target=trouble).start()
    try:
        yield
    finally:
        over.set()
