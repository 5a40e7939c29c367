"""What `./dev test` runs: lanes.py lists the jobs, jobs.py runs them side by side, and report.py tells what came of them."""
