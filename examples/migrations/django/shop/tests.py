"""A test needs no running Holdfast, because it can refresh the view in its own transaction."""

from django.db import connection
from django.test import TestCase

from .models import Order, Revenue


class RevenueTest(TestCase):
    def test_sums_orders(self) -> None:
        Order.objects.create(country="de", cents=5)
        Order.objects.create(country="de", cents=7)
        with connection.cursor() as cursor:
            cursor.execute("SELECT holdfast.refresh_view('revenue')")
        self.assertEqual(Revenue.objects.get(country="de").cents, 12)
