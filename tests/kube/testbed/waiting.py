"""Waiting for a condition with a deadline."""
import time

# As in herdtest/waiting.py, but a command that fails ends the wait.
NOT_YET = (OSError, ValueError, LookupError)


def wait_for(what, condition, deadline=60.0, every=0.1, hint=lambda: ""):
    """Returns the first true value of condition(). At the deadline, hint() tells the reader more."""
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
            raise TimeoutError(f"waited {deadline:.0f} s in vain for: {what}; last seen: {last!r} {hint()}".rstrip()) from cause
        # A costly question, such as one by kubectl, must leave the processors to those that it waits for.
        time.sleep(max(every, min(0.5, 2 * (time.monotonic() - begun))))
