using Chronik.Client;
using Microsoft.EntityFrameworkCore;
using WebShop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddDbContext<ShopDb>(options => options.UseSqlite(builder.Configuration.GetConnectionString("shop")));
builder.AddChronikClient("chronik")
    .AddQueue<OrderEvent, Billing>("shop-orders", "shop-billing", queue => queue.OrderByKey = true)
    .AddBroadcast<Price, PriceCache>("shop-prices");
builder.Services.AddHostedService<OutboxRelay>();

WebApplication app = builder.Build();
using (IServiceScope scope = app.Services.CreateScope())
    scope.ServiceProvider.GetRequiredService<ShopDb>().Database.EnsureCreated(); // A real shop uses migrations.

// Unhealthy until the cache has all prices. Send an instance no orders before that.
app.MapHealthChecks("/health");

app.MapPut("/prices/{product}", async (string product, Price price, IChronikClient chronik) =>
    Results.Accepted(value: await chronik.SendAsync("shop-prices", price, new SendOptions { Key = product })));

app.MapDelete("/prices/{product}", async (string product, IChronikClient chronik) =>
    Results.Accepted(value: await chronik.SendAsync<Price>("shop-prices", null, new SendOptions { Key = product })));

app.MapPost("/orders", async (string product, PriceCache prices, ShopDb db) =>
{
    if (prices.Find(product) is not { } price) return Results.BadRequest("The shop does not sell this product.");
    Order order = new() { Id = Guid.CreateVersion7(), Product = product };
    db.Orders.Add(order);
    db.Outbox.Add(OutboxMessage.Of(new OrderPlaced(order.Id, price.Cents)));
    await db.SaveChangesAsync(); // One transaction stores both, so no crash can lose the event.
    return Results.Ok(order.Id);
});

app.MapPost("/orders/{id}/pay", (Guid id, ShopDb db) => ChangeAsync(db, new OrderPaid(id), Status.Open, Status.Paid));
app.MapPost("/orders/{id}/refund", (Guid id, ShopDb db) => ChangeAsync(db, new OrderRefunded(id), Status.Paid, Status.Refunded));
app.MapGet("/bills/{id}", async (Guid id, ShopDb db) => await db.Bills.FindAsync(id) is { } bill ? Results.Ok(bill) : Results.NotFound());

app.Run();

// A change begins only after the one before it is committed. So the ids in the outbox have the order of each order's events.
static async Task<IResult> ChangeAsync(ShopDb db, OrderEvent change, Status from, Status to)
{
    if (await db.Orders.FindAsync(change.OrderId) is not { } order) return Results.NotFound();
    if (order.Status != from) return Results.Conflict();
    order.Status = to;
    db.Outbox.Add(OutboxMessage.Of(change));
    try
    {
        await db.SaveChangesAsync();
        return Results.NoContent();
    }
    catch (DbUpdateConcurrencyException)
    {
        return Results.Conflict();
    }
}
