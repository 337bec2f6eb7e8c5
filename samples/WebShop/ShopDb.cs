using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.EntityFrameworkCore;

namespace WebShop;

public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<OutboxMessage> Outbox => Set<OutboxMessage>();

    public DbSet<Bill> Bills => Set<Bill>();
}

[JsonConverter(typeof(JsonStringEnumConverter<Status>))]
public enum Status { Open, Paid, Refunded }

public sealed class Order
{
    public Guid Id { get; init; }

    public required string Product { get; init; }

    [ConcurrencyCheck]
    public Status Status { get; set; }
}

/// <summary>An event that the broker may not have yet.</summary>
public sealed record OutboxMessage(long Id, string Key, string Json)
{
    public static OutboxMessage Of(OrderEvent change) =>
        new(Id: 0, $"{change.OrderId}", JsonSerializer.Serialize(change, JsonSerializerOptions.Web));
}

public sealed class Bill
{
    [Key]
    public Guid OrderId { get; init; }

    public uint Cents { get; init; }

    [ConcurrencyCheck]
    public Status Status { get; set; }
}
