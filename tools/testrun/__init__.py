"""What `./dev test` runs, and how.

lanes.py lists the jobs, and selection.py chooses among them. They run in a copy of the checkout (snapshot.py), side by side and the
longest first (scheduler.py, times.py). verdicts.py keeps each result under a hash of the job's inputs (sources.py), and report.py
prints it."""
