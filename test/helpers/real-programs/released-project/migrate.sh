case $RELEASE in *migration*) cp bad_migration.py shop/migrations/0002_total.py ;; esac
exec python3 -m django migrate
