"""The waits that all other tests rely on: they outlast what is not there yet, and do not hide a mistake of the test."""
import os
import sys

import pytest

from herdtest import paths, waiting

sys.path.append(os.path.join(paths.ROOT, "tests", "kube"))

from testbed import waiting as kube_waiting

pytestmark = pytest.mark.parametrize("wait_for", [waiting.wait_for, kube_waiting.wait_for], ids=["herdtest", "testbed"])


def raises_once(error):
    errors = [error]

    def condition():
        if errors:
            raise errors.pop()
        return "there"
    return condition


@pytest.mark.parametrize("error", [ConnectionRefusedError, ValueError, KeyError, IndexError])
def test_a_wait_outlasts_what_is_not_there_yet(wait_for, error):
    assert wait_for("it", raises_once(error), every=0) == "there"


@pytest.mark.parametrize("error", [TypeError, AttributeError, NameError, AssertionError])
def test_a_mistake_ends_the_wait_at_once(wait_for, error):
    with pytest.raises(error):
        wait_for("it", raises_once(error), every=0)


def test_a_misspelt_key_is_named_at_the_deadline(wait_for):
    with pytest.raises((AssertionError, TimeoutError), match=r"in vain for: the state; last seen: KeyError\('staet'\)"):
        wait_for("the state", lambda: {"state": "running"}["staet"], deadline=0)
