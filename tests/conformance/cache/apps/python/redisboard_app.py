"""The pages of the dashboard django-redisboard, which show INFO, the slow log and keys."""

import re

import django
import redis
from common import URL, expect, passed
from django.apps import apps
from django.conf import settings
from django.contrib import admin, auth
from django.core.management import call_command
from django.test import Client
from django.urls import path
from django.utils.html import strip_tags

urlpatterns = []


def open_site():
    middleware = ("sessions.middleware.Session", "auth.middleware.Authentication", "messages.middleware.Message")
    processors = {"context_processors": ["django.template.context_processors.request", "django.contrib.auth.context_processors.auth"]}
    settings.configure(
        SECRET_KEY="conformance",
        ALLOWED_HOSTS=["testserver"],
        ROOT_URLCONF=__name__,
        STATIC_URL="/static/",
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
        INSTALLED_APPS=["redisboard", *(f"django.contrib.{name}" for name in ("admin", "auth", "contenttypes", "sessions", "messages"))],
        MIDDLEWARE=[f"django.contrib.{name}Middleware" for name in middleware],
        TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": processors}],
    )
    django.setup()
    urlpatterns.append(path("admin/", admin.site.urls))
    call_command("migrate", verbosity=0)
    apps.get_model("redisboard", "RedisServer").objects.create(url=URL)
    browser = Client()
    browser.force_login(auth.get_user_model().objects.create_superuser("ann"))
    return browser


def main():
    redis.Redis.from_url(f"{URL}/3").hset("cart", "item", "a-book")
    browser = open_site()
    pages = {
        "": [r"UP [\d.]+[BKM] \(peak: [\d.]+[BKM]\) [1-9]", "mode standalone", "policy noeviction", "os Linux", r"utilization [\d.]+%"],
        "1/details/": ["role master", "cmdstat.hset", "db3"],
        "1/inspect/": ["cart hash"],
        "1/inspect/3/key/cart/": ["item a-book"],
    }
    for page, patterns in pages.items():
        response = browser.get(f"/admin/redisboard/redisserver/{page}")
        expect(response.status_code, 200)
        text = " ".join(strip_tags(response.text.replace("<", " <")).split())
        missing = [pattern for pattern in patterns if not re.search(pattern, text)]
        assert not missing, f"the page {page!r} lacks {missing}: {text}"
    passed("django-redisboard")
