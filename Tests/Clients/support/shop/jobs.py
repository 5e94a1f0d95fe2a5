"""A Celery worker with Celery's defaults, under which a job that is killed is not repeated."""

import os
import time
from contextlib import closing
from pathlib import Path

import pg
from celery import Celery

JOB_SECONDS = 1.5

app = Celery("jobs", broker=os.environ["BROKER_URL"])


@app.task(name="ship")
def ship(result_file):
    """Logs in at the end of its work, by when a restart may have begun."""
    time.sleep(JOB_SECONDS)
    try:
        with closing(pg.connect(os.environ["DATABASE_URL"])) as database:
            [(user,)] = database.query("SELECT session_user FROM orders").getresult()
    except pg.Error:
        user = ""
    Path(result_file).write_text(user + "\n")
