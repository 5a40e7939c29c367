"""The checks of the sources that tools/check runs, in the root of a checkout."""
