"""The length of tests that find more the longer they run. PGHERD_LONG=1 asks for their long forms."""
import os

LONG = os.environ.get("PGHERD_LONG") == "1"


def length(short, long):
    return long if LONG else short
