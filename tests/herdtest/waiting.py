"""Waiting for a condition with a deadline, instead of sleeping for luck."""
import contextlib
import subprocess
import threading
import time

# What a condition may raise as long as it does not hold: nobody answers, an answer is incomplete, or a command fails. LookupError is
# among them because answers gain their fields and rows with time. A misspelt key still fails, at the deadline and by its name.
# TypeError, AttributeError and NameError are mistakes of the test, and end it at once.
NOT_YET = (OSError, ValueError, LookupError, subprocess.SubprocessError)


class CommandFailed(AssertionError, ValueError):
    """Ends a test, but not the wait for a condition."""


def wait_for(what, condition, deadline=60.0, every=None):
    """Returns the first true value of condition(); fails with `what` and the last value after `deadline` seconds.

    It asks again after `every` seconds. By default a costly question is asked less often, and leaves the processors to others."""
    end = time.monotonic() + deadline
    while True:
        begun, cause = time.monotonic(), None
        try:
            last = condition()
        except NOT_YET as error:
            last = cause = error
        else:
            if last:
                return last
        if time.monotonic() > end:
            raise AssertionError(f"waited {deadline} s in vain for: {what}; last seen: {last!r}") from cause
        time.sleep(min(0.25, max(0.05, 3 * (time.monotonic() - begun))) if every is None else every)


@contextlib.contextmanager
def meanwhile(work):
    """Runs work(ended) in a thread. It must return once that event is set."""
    ended = threading.Event()
    thread = threading.Thread(target=work, args=(ended,))
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
