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
    private string? _clientId; // As in the key. Null until a request has named a client id.

    public ConnectionUse(KafkaConnection connection)
    {
        _connection = connection;
        _table = connection.Services.Metrics.ClientTable;
        _counter = _table.Open(KeyOf("", isForwarded: false));
    }

    /// <summary>Counts a request that was answered or given up.</summary>
    public void Count(Request request, int bytesOut)
    {
        if (request.IsDecoded && MayChangeName(request)) Rename(request);
        if (request.PauseMs > 0) _table.NotePause(_counter, TimeSpan.FromMilliseconds(request.PauseMs));
        _counter.Count(LengthPrefixBytes + request.Size, bytesOut, request.IsDone ? request.Error : KafkaError.None);
    }

    public void Close() => _table.Close(_counter);

    private bool MayChangeName(Request request) => request.Api == ApiKey.ApiVersions || !IsCurrent(request.ClientId);

    // Cleaning changes only odd client ids, so the first comparison spares the others that work.
    private bool IsCurrent(string clientId) => clientId == _clientId || ClientText.Clean(clientId) == _clientId;

    private void Rename(Request request)
    {
        bool isForwarded = _connection.Principal != InProcess.Principal && _connection.Quota.IsExempt(request);
        ClientKey key = KeyOf(request.ClientId, isForwarded);
        _table.Rename(_counter, key, isFirstName: _clientId is null);
        _clientId = key.ClientId;
    }

    private ClientKey KeyOf(string clientId, bool isForwarded)
    {
        ClientKind kind = isForwarded ? ClientKind.Node : ClientKind.Client;
        if (_connection.IsOfConsole) kind = ClientKind.Console;
        return ClientKey.Of(kind, _connection.Principal.Name, clientId, _connection.Client.Host, _connection.Software);
    }
}
