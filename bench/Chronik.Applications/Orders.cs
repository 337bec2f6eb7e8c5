using System.Text.Json;

namespace Chronik.Applications;

/// <summary>JSON of about 300 bytes. No order repeats within a batch, because that would compress better than real data.</summary>
internal static class Orders
{
    private static readonly string[] Cities = ["Amsterdam", "Berlin", "Lisbon", "Madrid", "Oslo", "Prague", "Vienna", "Warsaw"];
    private static readonly string[] States = ["created", "paid", "shipped", "delivered"];
    private static readonly byte[][] All = Build(new Random(1));

    public static byte[] At(long number) => All[number % All.Length];

    private static byte[][] Build(Random random) =>
    [
        .. Enumerable.Range(0, 4096).Select(number => JsonSerializer.SerializeToUtf8Bytes(new
        {
            orderId = random.GetHexString(32, lowercase: true),
            createdAt = DateTime.UnixEpoch.AddYears(55).AddSeconds(number),
            state = States[random.Next(States.Length)],
            customer = new { email = $"customer{random.Next(100_000)}@example.com", city = Cities[random.Next(Cities.Length)] },
            currency = "EUR",
            items = Enumerable.Range(0, 2).Select(_ =>
                new { article = $"A-{random.Next(100_000)}", quantity = random.Next(1, 9), price = random.Next(20_000) / 100m }),
        })),
    ];
}
