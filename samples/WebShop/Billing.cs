using Chronik.Client;
using Chronik.Hosting;

namespace WebShop;

/// <summary>Gets the events of one order in their order, and those of different orders at the same time.</summary>
public sealed class Billing(ShopDb db) : IJobHandler<OrderEvent>
{
    public async Task HandleAsync(Job<OrderEvent> job, CancellationToken cancellationToken)
    {
        // An event can come again, also after later ones. A bill only moves forward, so a duplicate changes nothing.
        switch (job.Value, await db.Bills.FindAsync([job.Value.OrderId], cancellationToken))
        {
            case (OrderPlaced placed, null):
                db.Bills.Add(new Bill { OrderId = placed.OrderId, Cents = placed.Cents });
                break;
            case (_, null):
                throw new RejectRecordException("The order has no bill. Resend the dead letter that placed it, and then this one.");
            case (OrderPaid, { Status: Status.Open } bill):
                bill.Status = Status.Paid;
                break;
            case (OrderRefunded, { } bill):
                bill.Status = Status.Refunded;
                break;
        }

        await db.SaveChangesAsync(cancellationToken);
    }
}
