"""A Django site and a Celery worker that read DATABASE_URL once, and know nothing about Conclave."""
