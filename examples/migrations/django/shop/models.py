"""A table of the application, and a view that Holdfast maintains."""

from django.db import models


class Order(models.Model):
    id = models.BigAutoField(primary_key=True)
    country = models.TextField()
    cents = models.IntegerField()

    class Meta:
        db_table = "orders"


class Revenue(models.Model):
    country = models.TextField(primary_key=True)
    cents = models.BigIntegerField()

    class Meta:
        db_table = "revenue"
        managed = False
