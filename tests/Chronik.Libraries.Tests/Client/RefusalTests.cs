using Chronik.Model;

namespace Chronik.Client.Tests;

public sealed class RefusalTests
{
    [Fact]
    public void An_unknown_result_is_not_called_a_refusal() => Assert.Equal(
        "orders: the broker has no result, and a change may still take effect (RequestTimedOut)",
        Refusal.Of("orders", KafkaError.RequestTimedOut).Message);
}
