using System.Text.Json;
using Chronik.Admin;
using Chronik.Gateway.Clients;
using Chronik.Model;
using Chronik.WebConsole;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Server.Tests.Traffic;

/// <summary>The rates and bounds of the list of clients.</summary>
public sealed class ClientTableTests
{
    private const int Flood = 100_000;

    private readonly FakeTimeProvider _time = new();
    private readonly ClientTable _table;

    public ClientTableTests() => _table = new ClientTable(_time);

    [Fact]
    public void Rates_fade_and_a_client_that_has_left_stays_for_some_minutes()
    {
        Step();
        Visit("brief", 10_000, KafkaError.InvalidRecord);
        Step();
        ClientLoad load = Assert.Single(Answer().Rows).Load;
        Assert.Equal((new ClientFigures(2000, 2, 0.2, 0.2), "InvalidRecord", 0), (load.PerSecond, load.LastError?.Name, load.Connections));
        for (int i = 0; i < 58; i++) Step();
        load = Assert.Single(Answer().Rows).Load;
        Assert.Equal((new ClientFigures(0, 0, 0, 0), new ClientFigures(10_000, 10, 1, 1)), (load.PerSecond, load.Total));
        Step();
        Step();
        Assert.Empty(_table.Report());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_flood_of_names_hides_no_heavy_client_and_loses_no_request(bool usesOneConnection)
    {
        Visit("before", 50_000);
        ConnectionCounter shared = _table.Open(Named("0"));
        for (int i = 0; i < Flood; i++)
        {
            if (i % 10_000 == 0) Step();
            if (i == Flood / 2) Visit("during", 50_000);
            if (usesOneConnection)
            {
                _table.Rename(shared, Named($"{i}"), isFirstName: false);
                shared.Count(100, 10, KafkaError.None);
            }
            else
            {
                Visit($"{i}", 100);
            }
        }

        Visit("after", 50_000);
        Assert.InRange(_table.Report().Count, 1, ClientTable.RowsMax + 1);
        ClientList all = Answer();
        Assert.Equal(("after", NodeAnswer.RowsMax), (all.Rows[0].ClientId, all.Rows.Count));
        Assert.Equal(Flood + 3, all.Rows.Sum(row => row.Load.Total.Requests) + all.Others!.Total.Requests);
        Assert.All((string[])["before", "during"], name => Assert.Single(Answer(name).Rows));
    }

    [Fact]
    public void A_newcomer_displaces_clients_that_have_long_been_a_little_lighter()
    {
        List<(ConnectionCounter Counter, int Bytes)> open =
            [.. Enumerable.Range(0, 3 * ClientTable.RowsMax).Select(i => (_table.Open(Named($"{i}")), 10_000))];
        for (int round = 0; round < 30; round++)
        {
            if (round == 28) open.Insert(0, (_table.Open(Named("new")), 20_000));
            foreach ((ConnectionCounter counter, int bytes) in open) counter.Count(bytes, 0, KafkaError.None);
            Step();
        }

        ClientList all = Answer();
        Assert.Equal("new", all.Rows[0].ClientId);
        Assert.Equal(open.Count, all.Rows.Sum(row => row.Load.Connections) + all.Others!.Connections);
    }

    [Fact]
    public void A_client_is_throttled_during_its_pause_and_a_little_longer()
    {
        ConnectionCounter paused = _table.Open(Named("paused"));
        _table.NotePause(paused, TimeSpan.FromSeconds(60));
        paused.Count(100, 10, KafkaError.None);
        for (int i = 0; i < 4; i++) Step();
        Visit("busy", 50_000);
        Assert.Equal([("busy", null), ("paused", 40)], Answer().Rows.Select(row => (row.ClientId, row.Load.PauseSeconds)));
        Assert.Equal("paused", Answer(order: "throttled").Rows[0].ClientId);
        _table.Rename(paused, Named("innocent"), isFirstName: false);
        Assert.Null(Answer("innocent").Rows[0].Load.PauseSeconds);
        for (int i = 0; i < 13; i++) Step();
        Assert.Equal(0, Answer("paused").Rows[0].Load.PauseSeconds);
        Step();
        Assert.Null(Answer("paused").Rows[0].Load.PauseSeconds);
    }

    [Fact]
    public void A_flood_of_failed_logins_displaces_no_client_and_is_forgotten()
    {
        for (int i = 0; i < ClientTable.RowsMax; i++) _table.Open(Named($"{i}"));
        Step();
        for (int i = 0; i < Flood; i++) _table.CountFailedLogin(Named($"{i}") with { Kind = ClientKind.Refused });
        ILookup<ClientKind?, ClientUse> kinds = _table.Report().ToLookup(use => use.Key?.Kind);
        Assert.Equal(ClientTable.RowsMax, kinds[ClientKind.Client].Count());
        Assert.Equal(ClientTable.RefusedRowsMax, kinds[ClientKind.Refused].Count());
        Assert.Equal(Flood - ClientTable.RefusedRowsMax, Assert.Single(kinds[null]).Total.Errors);
        _time.Advance(ClientTable.KeptFor);
        Step();
        Assert.Equal(ClientTable.RowsMax, _table.Report().Count);
    }

    [Fact]
    public void An_answer_with_the_longest_names_fits_between_nodes()
    {
        string name = new('<', 30_000);
        for (int i = 0; i < NodeAnswer.RowsMax; i++) _table.Open(ClientKey.Of(ClientKind.Client, name, name, $"{i}", (name, name)));
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(new NodeAnswer { Clients = Answer() }, StatusJson.Default.NodeAnswer);
        Assert.InRange(json.Length, NodeAnswer.BytesMax / 2, NodeAnswer.BytesMax);
    }

    [Fact]
    public void Nodes_that_are_silent_or_too_old_are_named()
    {
        Visit("shop", 100);
        NodeReply[] replies =
        [
            new(new NodeId(1), new NodeAnswer { Clients = Answer() }, null), new(new NodeId(2), new NodeAnswer(), null),
            new(new NodeId(3), null, "it is too slow"),
        ];
        ClientPage page = ClusterClients.Merge(replies, new ListQuery("", "load", 0, ListQuery.Rows));
        Assert.Equal("shop", Assert.Single(page.Rows).ClientId);
        Assert.Equal([new(2, "its version does not list clients"), new(3, "it is too slow")], page.Silent);
    }

    private static ClientKey Named(string clientId) => new(ClientKind.Client, "anna", clientId, "127.0.0.1", "", "");

    private ClientList Answer(string filter = "", string order = "load") => ClusterClients.OfNode(
        new NodeId(1), _table.Report(), new NodeRequest { About = NodeRequest.Clients, Filter = filter, Order = order },
        NodeAnswer.RowsMax);

    private void Visit(string clientId, int bytes, KafkaError error = KafkaError.None)
    {
        ConnectionCounter counter = _table.Open(Named(clientId));
        counter.Count(bytes, 10, error);
        _table.Close(counter);
    }

    private void Step()
    {
        _time.Advance(TimeSpan.FromSeconds(Samples.StepSeconds));
        _table.Step();
    }
}
