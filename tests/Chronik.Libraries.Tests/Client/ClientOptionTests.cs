using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Chronik.Hosting.Tests;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Client.Tests;

/// <summary>None of these tests connects.</summary>
public sealed partial class ClientOptionTests
{
    private const string Servers = "127.0.0.1:1";

    [Theory]
    [InlineData("chronik:Pasword=x", "chronik:Pasword is not an option; did you mean Password?")]
    [InlineData("chronik:Tls=yes", "chronik:Tls = \"yes\": write true or false")]
    [InlineData("chronik:Timeout=30", "such as 00:00:30")]
    [InlineData("chronik:Compression=rar", "Compression = rar")]
    [InlineData("chronik:Queues:mailers=8", "must be a section")]
    [InlineData("chronik:Topics=mails", "chronik:Topics must be a section")]
    [InlineData("chronik:BootstrapServers:0=a", "must be one value")]
    [InlineData("chronik:CaFile=ca.pem", "CaFile needs Tls")]
    [InlineData("chronik:Queues:mailer:MaxConcurrency=2", "did you mean mailers?")]
    [InlineData("chronik:Queues:mailers:MaxConcurency=2", "did you mean MaxConcurrency?")]
    [InlineData("chronik:Queues:mailers:MaxConcurrency=0", "use 1 or more")]
    public async Task A_wrong_option_fails_the_start(string setting, string cause)
    {
        Task start = ClientApp.StartAsync(Servers, chronik => chronik.AddQueue<Mail, MailHandler>("mails", "mailers"), setting);
        Assert.Contains(cause, (await Assert.ThrowsAsync<ChronikStartException>(() => start)).Message);
    }

    [Theory]
    [InlineData("", "set ConnectionStrings:chronik")]
    [InlineData(Servers + ";Usr=a", "did you mean User?")]
    [InlineData(Servers + ";Tls=", "write true or false")]
    [InlineData(Servers + ";Tls=true;CaFile=missing.pem", "CaFile = missing.pem cannot be used")]
    [InlineData(Servers + ";User=a;Password=top;secret;Tls=true", "in quotes")]
    [InlineData(Servers + ";User=a;Password=top;secret=1", "in quotes")]
    [InlineData(Servers + ";Tls=true,User=a,Password=secret", "HOST:PORT;Key=Value")]
    [InlineData(Servers + ";ClientId=a Tls=true", "HOST:PORT;Key=Value")]
    [InlineData("SASL_SSL://" + Servers, "needs Tls = true")]
    [InlineData("kafka://a:secret@" + Servers, "and no login")]
    public async Task A_wrong_connection_string_fails_the_start_without_showing_the_password(string text, string cause)
    {
        string message = (await Assert.ThrowsAsync<ChronikStartException>(() => ClientApp.StartAsync(text, _ => { }))).Message;
        Assert.Contains(cause, message);
        Assert.DoesNotContain("secret", message);
    }

    [Fact]
    public async Task Code_overrides_the_connection_string_which_overrides_the_section_and_each_name_has_its_client()
    {
        await using WorkerApp app = await ClientApp.StartAsync(
            $"{Servers}; user=string; Password='a;b=c'; WorkerName=string;",
            chronik => chronik.Services.AddChronikClient("chronik", o => o.WorkerName = "code").Services.AddChronikClient("other"),
            "CHRONIK=bin/chronik", "Chronik:User=section", "Chronik:ClientId=section", "other:BootstrapServers=127.0.0.1:2");
        ChronikClientOptions first = ((ChronikClient)app.Client()).Cluster.Options;
        Assert.Equal(("section", "string", "a;b=c", "code"), (first.ClientId, first.User, first.Password, first.WorkerName));
        ChronikClient other = (ChronikClient)app.Services.GetRequiredKeyedService<IChronikClient>("other");
        Assert.Equal("127.0.0.1:2", other.Cluster.Options.BootstrapServers);
    }

    [Fact]
    public async Task A_type_without_metadata_and_a_handler_without_its_dependency_fail_the_start()
    {
        Task start = ClientApp.StartAsync(
            Servers,
            chronik => chronik.Services.AddChronikClient("chronik", o => o.Json.TypeInfoResolver = Context.Default).ValidateType<Uri>());
        Assert.Contains("no JSON metadata for System.Uri", (await Assert.ThrowsAsync<ChronikStartException>(() => start)).Message);
        start = WorkerApp.StartAsync(services =>
            services.AddChronikClient("chronik", o => o.BootstrapServers = Servers).AddQueue<Mail, MailHandler>("mails", "mailers"));
        Assert.Contains(nameof(MailHandler), (await Assert.ThrowsAsync<InvalidOperationException>(() => start)).Message);
    }

    [Theory]
    [InlineData(typeof(Rich), null)]
    [InlineData(typeof(Shape), null)]
    [InlineData(typeof(List<IDisposable>), "System.IDisposable is abstract")]
    [InlineData(typeof((int, string)), null)]
    [InlineData(typeof(Unmatched), "matches no property")]
    [InlineData(typeof(Hidden), "constructor")]
    [InlineData(typeof(KeyValuePair<string, Action>), "System.Action has no form")]
    public void Faults_of_types_are_found_with_reflection_and_with_generated_metadata(Type type, string? fault)
    {
        foreach (IJsonTypeInfoResolver? resolver in (IJsonTypeInfoResolver?[])[null, Context.Default])
        {
            string? found = new ValueFormat(new(new ChronikClientOptions().Json) { TypeInfoResolver = resolver }).WhyUnusable(type);
            Assert.True(fault is null ? found is null : found?.Contains(fault) == true, $"{resolver}: {found}");
        }
    }

    [Fact]
    public void A_derived_value_can_be_read_as_its_base_class()
    {
        ClientValues values = new(new ChronikClientOptions().Json, services: null);
        Assert.True(values.TryRead(values.Write(new Circle(2)), out Shape? read));
        Assert.Equal(new Circle(2), read);
    }

    [JsonDerivedType(typeof(Circle), "circle")]
    internal abstract record Shape;

    internal sealed record Circle(double Radius) : Shape;

    internal sealed record Rich(Rich? Next, RecordPosition? Place, IReadOnlyList<Shape> Shapes, [property: JsonIgnore] Stream? Ignored)
    {
        public required Dictionary<string, object> Extras { get; init; }

        public IComparable Computed => Shapes.Count;
    }

    internal sealed class Unmatched(int other)
    {
        public int Number => other;
    }

    internal sealed class Hidden
    {
        private Hidden(int number) => Number = number;

        public int Number { get; }

        public static Hidden Of(int number) => new(number);
    }

    [JsonSerializable(typeof(Rich))]
    [JsonSerializable(typeof(List<IDisposable>))]
    [JsonSerializable(typeof((int, string)))]
    [JsonSerializable(typeof(Unmatched))]
    [JsonSerializable(typeof(Hidden))]
    [JsonSerializable(typeof(KeyValuePair<string, Action>))]
    internal sealed partial class Context : JsonSerializerContext;
}
