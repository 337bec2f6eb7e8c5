using System.Collections.ObjectModel;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Hosting;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;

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

/// <summary>How values are written and read. None of these tests connects.</summary>
public sealed partial class ValueTypeTests
{
    private static readonly ClientValues Usual = Values(_ => { });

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
    public void A_type_that_its_base_does_not_list_reads_records_as_a_view_but_cannot_be_sent()
    {
        Assert.Equal(new("1"), Read<OrderView>(Values(), """{"$type":"placed","order":"1"}"""));
        AssertRefused(new OrderView("2"), "[JsonDerivedType(typeof(OrderView)");
    }

    [Fact]
    public void A_value_is_refused_if_its_reader_would_change_it_or_not_know_its_type()
    {
        AssertRefused(new Prefixed("a"), "Prefixed.Id would arrive changed");
        AssertRefused<Note>(new NoteWith<int>("a", 1), "Note does not list its derived type");
        AssertRefused<IStep>(new Wrapped<int>(1), "IStep does not list its derived type");
        AssertRefused(new Box<System.Net.IPAddress>(System.Net.IPAddress.Loopback), ".Item cannot be written");
        Ring ring = new();
        ring.Next = ring;
        AssertRefused(ring, "Ring.Next cannot be written: It is nested too deeply");
    }

    [Fact]
    public void A_converter_that_only_writes_is_trusted() =>
        Assert.Equal("""{"item":"a"}"""u8.ToArray(), Values(json => json.Converters.Add(new NoteWriter())).Write(new Box<Note>(new("a"))));

    [Fact]
    public void A_read_only_view_of_a_private_list_arrives()
    {
        Cart cart = new();
        cart.Add(25);
        Assert.True(Usual.TryRead(Usual.Write(cart), out Cart? read));
        Assert.Equal([25], read!.Lines);
    }

    [Fact]
    public void A_converter_whose_service_is_away_makes_no_record_wrong() =>
        Assert.Throws<TimeoutException>(() => Read<Note>(Values(json => json.Converters.Add(new SealedNotes())), "{}"));

    [Fact]
    public void Values_that_version_0_6_wrote_whole_keep_their_bytes()
    {
        AssertWritten(new Note("a"), """{"text":"a"}""");
        AssertWritten(new Box<Note>(new("a")), """{"item":{"text":"a"}}""");
        AssertWritten(new Box<OrderPlaced>(new("1")), """{"item":{"order":"1"}}""");
        AssertWritten(new OrderPlaced("1"), """{"$type":"placed","order":"1"}""");
        AssertWritten<OrderEvent>(new OrderCancelled("1"), """{"$type":2,"order":"1"}""");
        AssertWritten<IAnimal>(new Cat(), """{"kind":"cat"}""");
        AssertWritten(new Invoice(25), """{"total":25}""");
        AssertWritten(new { Id = 1, Pair = KeyValuePair.Create("a", 2) }, """{"id":1,"pair":{"key":"a","value":2}}""");
        Assert.Equal("[1,2]"u8.ToArray(), Values().Write(Enumerable.Range(1, 2)));
        Assert.Equal("""{"text":"a","level":1}""".Length, Values().Write(new UrgentNote("a", 1), isKey: true)!.Length);
    }

    [Fact]
    public void Records_of_version_0_6_stay_readable()
    {
        Assert.Equal(25, Read<Invoice>(Values(), """{"total":25}""").Total);
        Assert.Equal(0, Read<Parcel>(Values(), "{}").Weight);
        Assert.Equal(new("a", 1), Read<UrgentNote>(Values(), """{"level":1,"text":"a"}"""));
        Assert.Equal(new("a"), Read<Note>(Values(), """{"$schema":"note.json","$type":"other","text":"a"}"""));
    }

    [Fact]
    public void Each_writer_adds_the_discriminator()
    {
        AssertWritten(new Cat(), """{"kind":"cat"}""");
        AssertWritten(new Started(1), """{"$type":"Started","id":1}""");
        AssertWritten<IStep>(new Ended(1, "done"), """{"$type":"Ended","id":1,"result":"done"}""");
        AssertWritten(new Wrapped<int>(1), """{"$type":"Wrapped(Int32)","item":1}""");
        AssertWritten<Fee>(new FlatFee(25), """{"$type":"FlatFee","cents":25}""");
        AssertWritten(new Box<Note>(new UrgentNote("a", 1)), """{"item":{"$type":"UrgentNote","level":1,"text":"a"}}""");
        AssertWritten(new Box<OrderPlaced>(new GiftPlaced("1")), """{"item":{"$type":"gift","order":"1"}}""");
        Assert.Equal("""{"$type":2,"order":"1"}"""u8.ToArray(), new ValueFormat(json: null).Write(new OrderCancelled("1")));
        ClientValues generated = Values(json => json.TypeInfoResolver = DerivedOnly.Default);
        Assert.Equal("""{"$type":2,"order":"1"}"""u8.ToArray(), generated.Write(new OrderCancelled("1")));
    }

    [Fact]
    public void Siblings_without_attributes_are_told_apart()
    {
        ClientValues values = Values();
        Assert.Throws<SiblingException>(() => values.TryRead(values.Write(new Ended(1, "done")), out Started? _));
        Assert.Throws<SiblingException>(() => values.TryRead(values.Write(new Twins.Started(1)), out Twins.Inner.Started? _));
        Assert.Throws<JsonException>(() => Read<Started>(values, """{"$type":"System.IO.FileInfo","id":1}"""));
        Assert.Throws<JsonException>(() => Read<IStep>(values, """{"$type":"System.IO.FileInfo"}"""));

        // Without a discriminator, only an exact fit with a declared sibling lets a reader skip. Other doubts make a letter.
        Assert.Throws<JsonException>(() => Read<Started>(values, """{"id":1,"result":"done"}"""));
        Assert.Equal(new Mailed("anna"), Read<Mailed>(values, """{"to":"anna","id":1,"source":"shop"}"""));
        Assert.Equal(new Mailed("anna"), Read<Mailed>(values, $$"""{"$type":"{{typeof(Mailed).FullName}}","to":"anna"}"""));
        Assert.Throws<JsonException>(() => values.TryRead(values.Write(new Mailed("anna")), out MailedView? _));
        Assert.Throws<SiblingException>(() => Read<Opened>(values, """{"id":1,"reason":"late"}"""));
        Assert.Throws<JsonException>(() => Read<Opened>(values, """{"id":1,"reason":"late","by":"anna"}"""));
        Assert.Throws<JsonException>(() => Read<Ended>(values, """{"id":1}"""));
        Assert.Equal(new(1), Read<Started>(values, """{"id":1,"added":2}"""));
    }

    [Fact]
    public void Only_types_with_siblings_have_a_derived_name()
    {
        ClientValues values = Values();
        Assert.Equal(
            ("placed", "2", "Started", "CardPayment"),
            (values.DerivedNameOf<OrderPlaced>(), values.DerivedNameOf<OrderCancelled>(), values.DerivedNameOf<Started>(),
                values.DerivedNameOf<CardPayment>()));
        Assert.Null(values.DerivedNameOf<OrderEvent>() ?? values.DerivedNameOf<Note>() ?? values.DerivedNameOf<Payment>()
            ?? values.DerivedNameOf<string>() ?? values.DerivedNameOf<List<int>>() ?? values.DerivedNameOf<IStep>());
    }

    [Fact]
    public void A_value_that_would_not_arrive_is_refused_with_its_member_and_the_cure()
    {
        AssertRefused(new Box<object>(25), "Box`1.Item", "JsonElement");
        AssertRefused(new Box<Stack<int>>(new([1, 2])), "Box`1.Item", "reverse order");
        AssertRefused(new Box<List<int>>(new Page { Total = 25 }), "Page.Total", "[JsonIgnore]");
        AssertRefused(new Box<Opaque>(new(25)), "Opaque.cents", "[JsonInclude]");
        AssertRefused(new Box<Note>(new("\ud83d")), "Note.Text", "surrogate");
        AssertRefused(new List<Box<double>> { new(double.NaN) }, "Box`1.Item", "[JsonNumberHandling]");
        AssertRefused(new Box<IStep>(new Wrapped<int>(1)), "Box`1.Item", "[JsonDerivedType");
        AssertRefused(new Stock(new() { [new("tea")] = 1 }), "Stock.Counts", "JsonConverter");
        AssertRefused(new Box<ReadOnlyCollection<int>>(new([1])), "Box`1.Item", "cannot be created");
        AssertRefused(new Defaulted { Tries = 0 }, "Defaulted.Tries");
        AssertRefused(new Secret(), "Secret.Password", "[JsonIgnore]");
        AssertRefused(new Renamed(), "Renamed.OrderId", "[JsonPropertyName(\"order_id\")]");
        Assert.ThrowsAny<ArgumentException>(() => Values().Write("\ud83d"));
    }

    [Fact]
    public void A_type_that_can_never_be_read_fails_the_start()
    {
        ClientValues values = Values();
        Assert.Contains("Stock.Counts", Assert.Throws<ChronikStartException>(values.Validate<Stock>).Message);
        Assert.Throws<ChronikStartException>(values.Validate<Box<ReadOnlyCollection<int>>>);
        Assert.Throws<ChronikStartException>(values.Validate<Renamed>);
        Assert.Throws<ChronikStartException>(values.Validate<ByContract>);
        values.Validate<Box<IReadOnlySet<string>>>();
        values.Validate<Fee>();
        values.Validate<IStep>();
    }

    [Theory]
    [InlineData(typeof(Invoice), true)]
    [InlineData(typeof(Parcel), true)]
    [InlineData(typeof(Sound), true)]
    [InlineData(typeof(Box<Dictionary<Guid, IReadOnlyList<(int, Note, RecordPosition?)>>>), true)]
    [InlineData(typeof(Box<OrderEvent[]>), true)]
    [InlineData(typeof(Box<object>), false)]
    [InlineData(typeof(Opaque), false)]
    public void Ordinary_types_are_not_read_back(Type type, bool alwaysArrives)
    {
        JsonContracts contracts = new(new(JsonSerializerDefaults.Web) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull });
        Assert.Equal(alwaysArrives, JsonTypes.AlwaysArrives(contracts.Exact(type)));
    }

    [Fact]
    public void What_the_application_leaves_out_stays_out()
    {
        AssertWritten(new Sound(), """{"items":[],"computed":0}""");
        Assert.Equal("{}"u8.ToArray(), Values(json => json.IgnoreReadOnlyProperties = true).Write(new Invoice(25)));
    }

    [Fact]
    public void Generated_metadata_is_completed_too()
    {
        ClientValues values = Values(json => json.TypeInfoResolver = Generated.Default);
        Assert.Equal(25, Trip(new Invoice(25)).Total);
        Assert.Equal(25, Trip(new Parcel { Weight = 25 }).Weight);
        Assert.Equal([25], Trip(new Sound { Items = { 25 } }).Items);
        Assert.Contains("UrgentNote", Assert.Throws<JsonException>(() => Trip(new Box<Note>(new UrgentNote("a", 1)))).Message);

        T Trip<T>(T value) => Read<T>(values, Encoding.UTF8.GetString(values.Write(value)!));
    }

    [Fact]
    public void Bytes_of_another_kind_are_unreadable()
    {
        string message = Assert.Throws<JsonException>(() => Read<Invoice>(Values(), """{"sum":25}""")).Message;
        Assert.Matches("sum.*Invoice.*total", message);
        Assert.Contains("schema registry", Assert.Throws<JsonException>(() => Read<Invoice>(Values(), "\0\0\0\0\u00012")).Message);
        Assert.False(ValueFormat.MayBeTemporary(Assert.Throws<FormatException>(() => Values().TryRead([0xFF], out string? _))));
    }

    [Theory]
    [InlineData("\uFEFF")]
    [InlineData("\0\0\0\0\u0007")]
    public void JSON_may_follow_a_byte_order_mark_or_the_id_of_a_schema(string prefix) =>
        Assert.Equal(new("1"), Read<OrderPlaced>(Values(), prefix + """{"$type":"placed","order":"1"}"""));

    [Theory]
    [InlineData("""{ "$type" : "Started" , "id":1}""")]
    [InlineData("""{"id":1 , "$type":"Started" }""")]
    public void A_strict_reader_takes_an_inferred_discriminator(string json) =>
        Assert.Equal(new(1), Read<Started>(Values(own => own.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow), json));

    [Fact]
    public void Each_key_and_header_has_its_own_text_that_gives_its_bytes_back()
    {
        Random random = new(1);
        byte[][] parts = [[0], [0x41], [0xFF], [0xC3], [0xA4], "\uFDD0"u8.ToArray(), "\uFFFD"u8.ToArray(), "FF"u8.ToArray()];
        for (int i = 0; i < 2000; i++)
        {
            byte[] key = [.. random.GetItems(parts, random.Next(4)).SelectMany(part => part)];
            Job<string> job = Job<string>.Read(Values(), "t", new(0, 0, key, null, [new("h", null), new("h", key)], 0), 1);
            SendOptions forwarded = new() { Key = JsonSerializer.Deserialize<string>(JsonSerializer.Serialize(job.Key)) };
            forwarded.Headers["h"] = job.Headers["h"];
            foreach (KeyValuePair<string, byte[]?> header in job.HeaderBytes) forwarded.HeaderBytes.Add(header);
            Assert.Equal(key, job.KeyBytes);
            Assert.Equal(key, forwarded.KeyBytes);
            Assert.Equal([key, null, key], forwarded.CopyHeaders().Select(header => header.Value));
        }

        foreach (string text in (string[])["\uFDD0x", "\uFDD041", "\uFDD0ff", "\uFDD0F", "\uFDD0", "\ud83d"])
            Assert.ThrowsAny<ArgumentException>(() => RecordText.BytesOf(text));
    }

    private static void AssertWritten<T>(T value, string json)
    {
        ClientValues values = Values();
        Assert.Equal(json, Encoding.UTF8.GetString(values.Write(value)!));
        Assert.Equal(json, Encoding.UTF8.GetString(values.Write(Read<T>(values, json))!));
    }

    private static void AssertRefused<T>(T value, params string[] words)
    {
        string message = Assert.Throws<JsonException>(() => Values().Write(value)).Message;
        Assert.All(words, word => Assert.Contains(word, message));
    }

    private static T Read<T>(ClientValues values, string text)
    {
        Assert.True(values.TryRead(Encoding.UTF8.GetBytes(text), out T? value));
        return value!;
    }

    private static ClientValues Values(Action<JsonSerializerOptions>? change = null)
    {
        if (change is null) return Usual;
        JsonSerializerOptions json = new ChronikClientOptions().Json;
        change(json);
        return new(json, new ServiceCollection().AddSingleton<IRecordSerializer<Payment>, PaymentSerializer>().BuildServiceProvider());
    }

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(Cat), "cat")]
    [JsonDerivedType(typeof(Dog), "dog")]
    internal interface IAnimal;

    internal interface IStep;

    internal sealed record Cat : IAnimal;

    internal sealed record Dog : IAnimal;

    internal sealed record Started(int Id) : IStep;

    internal sealed record Ended(int Id, string Result) : IStep;

    internal sealed record Wrapped<T>(T Item) : IStep;

    internal sealed class Prefixed(string id)
    {
        public string Id { get; } = $"order-{id}";
    }

    internal sealed record NoteWith<T>(string Text, T Item) : Note(Text);

    internal sealed class NoteWriter : JsonConverter<Note>
    {
        public override Note Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw new IOException();

        public override void Write(Utf8JsonWriter writer, Note value, JsonSerializerOptions options) => writer.WriteStringValue(value.Text);
    }

    internal sealed class Ring
    {
        public Ring? Next { get; set; }
    }

    internal sealed class Cart
    {
        private readonly List<int> _lines = [];

        public IReadOnlyList<int> Lines => _lines.AsReadOnly();

        public void Add(int line) => _lines.Add(line);
    }

    internal interface ICommand;

    internal record Mailed(string To) : ICommand;

    internal sealed record MailedView(string To, int Tries) : Mailed(To);

    internal sealed record Audited(int Id, string Source, string User) : ICommand;

    [JsonDerivedType(typeof(Opened), "opened")]
    [JsonDerivedType(typeof(Closed), "closed")]
    internal abstract record Ticket(int Id);

    internal sealed record Opened(int Id) : Ticket(Id);

    internal sealed record Closed(int Id, string Reason) : Ticket(Id);

    internal static class Twins
    {
        internal interface ITwin;

        internal sealed record Started(int Id) : ITwin;

        internal static class Inner
        {
            internal sealed record Started(int Id) : ITwin;
        }
    }

    [JsonDerivedType(typeof(FlatFee))]
    internal abstract record Fee;

    internal sealed record FlatFee(int Cents) : Fee;

    internal sealed record Box<T>(T Item);

    internal readonly record struct Sku(string Value);

    internal sealed record Stock(Dictionary<Sku, int> Counts);

    internal sealed record Checked(string To)
    {
        public string To { get; } = To ?? throw new ArgumentNullException(nameof(To));
    }

    internal sealed class Invoice
    {
        public Invoice()
        {
        }

        public Invoice(int total) => Total = total;

        public int Total { get; private set; }
    }

    internal sealed class Parcel
    {
        public int Weight;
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
        [JsonIgnore]
        public int Ignored = 1;

        [JsonIgnore]
        public object Cache { get; } = new();

        public List<int> Items { get; } = [];

        public int Computed => Items.Count;
    }

    internal sealed class Defaulted
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Tries { get; set; } = 3;
    }

    internal sealed class Secret
    {
        [Newtonsoft.Json.JsonIgnore]
        public string? Password { get; set; }
    }

    internal sealed class Renamed
    {
        [Newtonsoft.Json.JsonProperty("order_id")]
        public string? OrderId { get; set; }
    }

    [DataContract]
    internal sealed class ByContract
    {
        [DataMember(Name = "order_id")]
        public string? OrderId { get; set; }
    }

    [JsonSerializable(typeof(OrderCancelled))]
    internal sealed partial class DerivedOnly : JsonSerializerContext;

    [JsonSerializable(typeof(Invoice))]
    [JsonSerializable(typeof(Parcel))]
    [JsonSerializable(typeof(Sound))]
    [JsonSerializable(typeof(Box<Note>))]
    internal sealed partial class Generated : JsonSerializerContext;
}
