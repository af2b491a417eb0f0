# Starts the server that $1 names, as $RELEASE says.
case $RELEASE in
*exits*) echo 'no module named stripe'; exit 1 ;;
*slow-crash*) sleep 12; echo 'no module named stripe'; exit 1 ;;
*slow*) sleep 12 ;;
1-good) [ ! -d /uploads ] || touch /uploads/index ;;
*writes*) echo migrated >>/uploads/index ;;
*deaf*) exec sleep 9999 ;;
*late-crash*) limit='timeout -s KILL 40' ;;
esac
case $1 in
django) exec $limit gunicorn --bind :8000 --threads 4 'django.core.wsgi:get_wsgi_application()' ;;
express | uploads | proxied) exec $limit node server.cjs ;;
frontend) exec nginx -c /app/frontend.conf ;;
nginx) sed "s/RELEASE/$RELEASE/" nginx.conf >/tmp/nginx.conf && exec $limit nginx -c /tmp/nginx.conf ;;
esac
