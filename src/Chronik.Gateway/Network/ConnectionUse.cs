using Chronik.Gateway.Access;
using Chronik.Gateway.Clients;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Gateway.Network;

/// <summary>Counts the requests of one connection under its client's name. For the connection actor's thread.</summary>
/// <remarks>It uses the node's table only when the connection begins, ends, or changes its name.</remarks>
internal sealed class ConnectionUse
{
    private const int LengthPrefixBytes = sizeof(int);

    private readonly KafkaConnection _connection;
    private readonly ClientTable _table;
    private readonly ConnectionCounter _counter;
    private string? _clientIdStart; // Null until a request has named a client id.

    public ConnectionUse(KafkaConnection connection)
    {
        _connection = connection;
        _table = connection.Services.Metrics.ClientTable;
        _counter = _table.Open(NameOf("", isForwarded: false));
    }

    /// <summary>Counts a request that was answered or given up.</summary>
    public void Count(Request request, int bytesOut)
    {
        if (request.IsDecoded && MayChangeName(request)) Rename(request);
        _counter.Count(LengthPrefixBytes + request.Size, bytesOut, request.IsDone ? ErrorOf(request) : KafkaError.None);
    }

    public void Close() => _table.Close(_counter);

    // A client reports a closed connection as a network error.
    private static KafkaError ErrorOf(Request request) =>
        request.CloseReason is null ? ResponseErrors.FirstIn(request.Response) : KafkaError.NetworkException;

    // One character more than a name keeps, because that decides whether it is cut.
    private static ReadOnlySpan<char> StartOf(string clientId) => clientId.AsSpan(0, Math.Min(clientId.Length, ClientLabel.LengthMax + 1));

    private bool MayChangeName(Request request) =>
        _clientIdStart is null || request.Api == ApiKey.ApiVersions || !StartOf(request.ClientId).SequenceEqual(_clientIdStart);

    private void Rename(Request request)
    {
        bool isForwarded = _connection.Principal != InProcess.Principal && _connection.Quota.IsExempt(request);
        _table.Rename(_counter, NameOf(request.ClientId, isForwarded), isFirstName: _clientIdStart is null);
        _clientIdStart = StartOf(request.ClientId).ToString();
    }

    private ClientLabel NameOf(string clientId, bool isForwarded)
    {
        ClientKind kind = isForwarded ? ClientKind.Node : ClientKind.Client;
        return new ClientLabel(
            _connection.IsOfConsole ? ClientKind.Console : kind, ClientLabel.Cut(_connection.Principal.Name), ClientLabel.Cut(clientId),
            _connection.Client.Host, ClientLabel.Cut(_connection.Software.Name), ClientLabel.Cut(_connection.Software.Version));
    }
}
