from os import environ

SECRET_KEY = 'test'
ALLOWED_HOSTS = ['django.test']
SECURE_SSL_REDIRECT = True
SECURE_PROXY_SSL_HEADER = ('HTTP_X_FORWARDED_PROTO', 'https')
ROOT_URLCONF = 'shop.urls'
INSTALLED_APPS = ['shop']
MIDDLEWARE = ['django.middleware.security.SecurityMiddleware', 'django.middleware.common.CommonMiddleware']
DATABASES = {
    'default': {
        'ENGINE': 'django.db.backends.postgresql',
        'HOST': environ.get('DATABASE_HOST', 'db'),
        'NAME': 'postgres',
        'USER': 'postgres',
        'CONN_MAX_AGE': int(environ.get('CONN_MAX_AGE', 600)),
    }
}
