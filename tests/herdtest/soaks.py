"""The length of tests that find more the longer they run. PGHERD_LONG=1 asks for their long forms."""
import os

from . import programs

LONG = os.environ.get("PGHERD_LONG") == "1"


def length(short, long):
    return long if LONG else short


def versions(short):
    """The versions of a program to test: only `short`, or in the long form both the oldest and the newest."""
    return length([short], programs.ENDS)
