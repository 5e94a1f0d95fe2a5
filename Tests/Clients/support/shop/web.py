"""A Django site in one file. With Django's defaults, it logs in for each request."""

import os
from urllib.parse import unquote, urlsplit

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import JsonResponse
from django.urls import path

url = urlsplit(os.environ["DATABASE_URL"])
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["127.0.0.1"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "HOST": url.hostname,
            "PORT": url.port,
            "USER": url.username,
            "PASSWORD": unquote(url.password),
            "NAME": url.path[1:],
        }
    },
)


def orders(request):
    with connection.cursor() as cursor:
        cursor.execute("SELECT session_user FROM orders")
        return JsonResponse({"user": cursor.fetchone()[0]})


urlpatterns = [path("", orders)]
application = get_wsgi_application()
