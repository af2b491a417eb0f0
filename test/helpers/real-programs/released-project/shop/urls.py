from os import environ
from random import random

from django.db import connection
from django.http import HttpResponse, HttpResponseRedirect
from django.urls import re_path

release = environ['RELEASE']


def fails(word, share):
    return word in release and random() < share


def page(request):
    if fails('only-500', 1) or fails('flaky', 0.05) or (request.path == '/cart' and fails('half', 0.5)):
        raise RuntimeError('a bug')
    if 'login' in release and request.path == '/':
        return HttpResponseRedirect('/login')
    connection.cursor().execute('select count(*) from orders')
    return HttpResponse(release)


urlpatterns = [re_path('', page)]
