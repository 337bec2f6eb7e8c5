using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.Client.Tests;

[JsonDerivedType(typeof(OrderPlaced), "placed")]
[JsonDerivedType(typeof(GiftPlaced), "gift")]
[JsonDerivedType(typeof(OrderCancelled), 2)]
internal abstract record OrderEvent(string Order);

internal record OrderPlaced(string Order) : OrderEvent(Order);

internal sealed record GiftPlaced(string Order) : OrderPlaced(Order);

internal sealed record OrderCancelled(string Order) : OrderEvent(Order);

internal abstract record Payment;

internal sealed record CardPayment(string Number) : Payment;

internal sealed record CashPayment : Payment;

internal sealed class PaymentSerializer : IRecordSerializer<Payment>
{
    public byte[] Serialize(Payment value) => Encoding.UTF8.GetBytes(value is CardPayment card ? $"card {card.Number}" : "cash");

    public Payment Deserialize(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes).Split(' ') switch
    {
        ["card", var number] => new CardPayment(number),
        ["cash"] => new CashPayment(),
        _ => throw new IOException("the vault is away"),
    };
}

internal sealed record OrderView(string Order) : OrderEvent(Order);

internal record Note(string Text);

internal sealed record UrgentNote(string Text, int Level) : Note(Text);

internal sealed class NoteSerializer : IRecordSerializer<Note>
{
    public byte[] Serialize(Note value) => Encoding.UTF8.GetBytes(value.Text);

    public Note Deserialize(ReadOnlySpan<byte> bytes) => new(Encoding.UTF8.GetString(bytes));
}

internal sealed class SealedNotes : JsonConverter<Note>
{
    public override Note Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw new TimeoutException();

    public override void Write(Utf8JsonWriter writer, Note value, JsonSerializerOptions options) => throw new TimeoutException();
}

internal sealed class Shelf
{
    private readonly List<int> _items = [];

    public IReadOnlyList<int> Books => _items;
}

internal sealed class Invoice
{
    public int Total { get; private set; }
}

/// <summary>How values are written and read. None of these tests connects.</summary>
public sealed partial class ValueTypeTests
{
    private readonly KeptLog _log = new();

    [Theory]
    [InlineData("""{"$type":"placed","order":"1"}""", typeof(OrderPlaced))]
    [InlineData("""{"more":{"$type":2},"order":"1","$type":"placed"}""", typeof(OrderPlaced))]
    [InlineData("""{"$schema":"order.json","$type":"placed","order":"1"}""", typeof(OrderPlaced))]
    [InlineData("""{"order":"1"}""", typeof(OrderPlaced))]
    [InlineData("""{"$type":"gift","order":"1"}""", typeof(GiftPlaced))]
    public void A_derived_type_reads_its_own_records_and_those_without_a_discriminator(string json, Type type)
    {
        OrderPlaced read = Read<OrderPlaced>(Values(), json);
        Assert.Equal((type, "1"), (read.GetType(), read.Order));
    }

    [Fact]
    public void The_discriminator_may_stand_last() =>
        Assert.Equal(new OrderCancelled("1"), Read<OrderEvent>(Values(), """{"order":"1","$type":2}"""));

    [Fact]
    public void A_sibling_is_never_read_as_the_wanted_type()
    {
        Assert.Throws<SiblingException>(() => Read<OrderPlaced>(Values(), """{"order":"1","$type":2}"""));
        Assert.Throws<SiblingException>(() => Read<GiftPlaced>(Values(), """{"$type":"placed","order":"1"}"""));
        Assert.Throws<SiblingException>(() => Read<Cat>(Values(), """{"kind":"dog"}"""));
        Assert.IsType<Cat>(Read<Cat>(Values(), """{"kind":"cat"}"""));

        // The generated metadata lacks the base.
        ClientValues generated = Values(json => json.TypeInfoResolver = DerivedOnly.Default);
        Assert.Throws<SiblingException>(() => Read<OrderCancelled>(generated, """{"$type":"placed","order":"1"}"""));
        Assert.Equal(new("1"), Read<OrderCancelled>(generated, """{"$type":2,"order":"1"}"""));
    }

    [Fact]
    public void A_strict_reader_takes_the_discriminator_that_the_client_writes()
    {
        ClientValues values = Values(json => json.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow);
        Assert.True(values.TryRead(values.Write(new OrderPlaced("1")), out OrderPlaced? read));
        Assert.Equal(new("1"), read);
    }

    [Fact]
    public void Each_failure_of_the_JSON_reader_counts_as_wrong_bytes()
    {
        Assert.Throws<JsonException>(() => Read<OrderEvent>(Values(), """{"order":"1"}"""));
        Assert.Throws<JsonException>(() => Read<OrderEvent>(Values(), """{"$type":"lost"}"""));
        Assert.Contains("\"lost\"", Assert.Throws<JsonException>(() => Read<OrderPlaced>(Values(), """{"$type":"lost"}""")).Message);
        Assert.Throws<JsonException>(() => Read<OrderPlaced>(Values(), """{"$type":{}}"""));
        Assert.IsType<ArgumentNullException>(Assert.Throws<JsonException>(() => Read<Checked>(Values(), "{}")).InnerException);
    }

    [Fact]
    public void The_serializer_of_a_base_type_serves_derived_types()
    {
        ClientValues values = Values();
        values.Validate<CardPayment>();
        Assert.Equal("card 7"u8.ToArray(), values.Write(new CardPayment("7")));
        Assert.Equal("card 7"u8.ToArray(), values.Write<object>(new CardPayment("7")));
        Assert.Equal(new("7"), Read<CardPayment>(values, "card 7"));
        Assert.Throws<SiblingException>(() => Read<CardPayment>(values, "cash"));

        // A sender without the serializer has written this. Other JSON may be the serializer's own format.
        Assert.Equal(new("7"), Read<CardPayment>(values, """{"number":"7"}"""));
        Assert.Throws<IOException>(() => Read<CardPayment>(values, """{"sealed":"Nw=="}"""));
    }

    [Fact]
    public void The_serializer_of_a_concrete_base_is_not_trusted_with_a_derived_type()
    {
        ServiceProvider services = new ServiceCollection().AddSingleton<IRecordSerializer<Note>, NoteSerializer>().BuildServiceProvider();
        ClientValues values = new(new(JsonSerializerDefaults.Web), services);
        Assert.True(values.TryRead(values.Write(new UrgentNote("call", 3)), out UrgentNote? read));
        Assert.Equal(new("call", 3), read);
    }

    [Fact]
    public void A_type_that_its_base_does_not_list_reads_records_as_a_view_but_its_sender_is_warned()
    {
        Assert.Equal(new("1"), Read<OrderView>(Values(), """{"$type":"placed","order":"1"}"""));
        List<string> warnings = [];
        ValueFormat format = new(new(JsonSerializerDefaults.Web)) { FindsBaseClass = true, Warn = warnings.Add };
        foreach (object value in (object[])[new OrderPlaced("1"), new OrderView("2"), new OrderView("3")]) format.Write(value);
        Assert.Contains($"{typeof(OrderView)} are written without a discriminator", Assert.Single(warnings));
    }

    [Fact]
    public void A_converter_whose_service_is_away_makes_no_record_wrong() =>
        Assert.Throws<TimeoutException>(() => Read<Note>(Values(json => json.Converters.Add(new SealedNotes())), "{}"));

    [Fact]
    public void A_view_of_a_private_list_is_named() => Assert.Contains(
        "Shelf.Books is not read", Assert.Single(JsonTypes.LossesOf(JsonSerializerOptions.Web, typeof(Shelf))));

    [Theory]
    [InlineData(typeof(Invoice), "Invoice.Total is not read")]
    [InlineData(typeof(List<Invoice>), "Invoice.Total is not read")]
    [InlineData(typeof(Parcel), "Parcel.Weight is not written")]
    [InlineData(typeof(Basket), "Basket.Items is not read")]
    [InlineData(typeof(Guarded), "Guarded.Items is not read")]
    [InlineData(typeof(Page), "Page.Total is not written")]
    [InlineData(typeof(Stack<int>), "reverse order")]
    [InlineData(typeof(Opaque), "only private data")]
    [InlineData(typeof(Sound), null)]
    [InlineData(typeof(OrderEvent), null)]
    [InlineData(typeof(ClientOptionTests.Rich), null)]
    public void Members_that_would_be_lost_are_named_once(Type type, string? loss)
    {
        foreach (Generated? context in (Generated?[])[null, Generated.Default])
        {
            List<string> warnings = [];
            ValueFormat format = new(new(JsonSerializerDefaults.Web) { TypeInfoResolver = context }) { Warn = warnings.Add };
            format.WarnOfLossesOnce(type);
            format.WarnOfLossesOnce(type);
            if (loss is null) Assert.Empty(warnings);
            else Assert.Contains(loss, Assert.Single(warnings));
        }
    }

    [Fact]
    public void The_start_and_the_first_send_warn_of_a_loss_but_go_on()
    {
        ClientValues values = Values();
        values.Validate<Invoice>();
        Assert.Contains("Invoice.Total", Assert.Single(_log.Lines));
        values.Write(new Invoice());
        values.Write(new { Anonymous = 1, Pair = KeyValuePair.Create("a", DateTime.UnixEpoch) });
        for (int i = 0; i < 2; i++) values.Write(new Parcel { Weight = i });
        Assert.Contains("Parcel.Weight", Assert.Single(_log.Lines.Skip(1)));
    }

    private static T Read<T>(ClientValues values, string text)
    {
        Assert.True(values.TryRead(Encoding.UTF8.GetBytes(text), out T? value));
        return value!;
    }

    private ClientValues Values(Action<JsonSerializerOptions>? change = null)
    {
        JsonSerializerOptions json = new ChronikClientOptions().Json;
        change?.Invoke(json);
        IServiceCollection services = new ServiceCollection().AddLogging(logging => logging.AddProvider(_log));
        return new(json, services.AddSingleton<IRecordSerializer<Payment>, PaymentSerializer>().BuildServiceProvider());
    }

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(Cat), "cat")]
    [JsonDerivedType(typeof(Dog), "dog")]
    internal interface IAnimal;

    internal sealed record Cat : IAnimal;

    internal sealed record Dog : IAnimal;

    internal sealed record Checked(string To)
    {
        public string To { get; } = To ?? throw new ArgumentNullException(nameof(To));
    }

    internal sealed class Parcel
    {
        public int Weight;
    }

    internal sealed class Basket
    {
        public List<int> Items { get; } = [];
    }

    internal sealed class Guarded
    {
        private readonly List<int> _items = [];

        public IReadOnlyList<int> Items => _items;
    }

    internal readonly struct Opaque(int cents)
    {
        public bool IsZero => cents == 0;
    }

    internal sealed class Page : List<int>
    {
        public int Total { get; set; }
    }

    internal sealed class Sound
    {
        [JsonInclude]
        public int Included = 1;

        [JsonIgnore]
        public int Ignored = 1;

        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int> Filled { get; } = [];

        [JsonInclude]
        public int Set { get; internal set; }

        public Checked? Bound { get; init; }

        public int Computed => Filled.Count;
    }

    [JsonSerializable(typeof(OrderCancelled))]
    internal sealed partial class DerivedOnly : JsonSerializerContext;

    [JsonSerializable(typeof(List<Invoice>))]
    [JsonSerializable(typeof(Parcel))]
    [JsonSerializable(typeof(Basket))]
    [JsonSerializable(typeof(Guarded))]
    [JsonSerializable(typeof(Page))]
    [JsonSerializable(typeof(Stack<int>))]
    [JsonSerializable(typeof(Opaque))]
    [JsonSerializable(typeof(Sound))]
    [JsonSerializable(typeof(OrderEvent))]
    [JsonSerializable(typeof(ClientOptionTests.Rich))]
    internal sealed partial class Generated : JsonSerializerContext;
}
