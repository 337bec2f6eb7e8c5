using System.Text.Json.Serialization;

namespace WebShop;

[JsonDerivedType(typeof(OrderPlaced), "placed")]
[JsonDerivedType(typeof(OrderPaid), "paid")]
[JsonDerivedType(typeof(OrderRefunded), "refunded")]
public abstract record OrderEvent(Guid OrderId);

public sealed record OrderPlaced(Guid OrderId, uint Cents) : OrderEvent(OrderId);

public sealed record OrderPaid(Guid OrderId) : OrderEvent(OrderId);

public sealed record OrderRefunded(Guid OrderId) : OrderEvent(OrderId);
