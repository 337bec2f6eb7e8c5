using Chronik.Server.Configuration;
using Microsoft.Extensions.Configuration;

namespace Chronik.Client;

/// <summary>The default for GetLogin: reads User and Password again, as the configuration has them now. Thread-safe.</summary>
internal sealed class ConfiguredLogin
{
    private readonly Lock _lock = new();
    private readonly IConfiguration _configuration;
    private readonly string _name;
    private readonly Action<string> _warn;
    private readonly string[] _servers;
    private readonly string? _userInCode;
    private readonly string? _passwordInCode;
    private ChronikLogin _last;
    private bool _hasWarned;

    /// <param name="configured">What the configuration had at the start.</param>
    /// <param name="options">The options after the application's code, with a user and a password.</param>
    public ConfiguredLogin(IConfiguration configuration, string name, Values configured, ChronikClientOptions options, Action<string> warn)
    {
        (_configuration, _name, _warn) = (configuration, name, warn);
        _servers = BrokerSocket.Split(configured.Servers);

        // Comparing references also notices code that sets an equal text.
        _userInCode = ReferenceEquals(options.User, configured.User) ? null : options.User;
        _passwordInCode = ReferenceEquals(options.Password, configured.Password) ? null : options.Password;
        _last = ChronikLogin.WithPassword(options.User!, options.Password!);
    }

    /// <summary>While the configuration has no usable login, for example during a change of its file, the last one stays.</summary>
    public Task<ChronikLogin> GetAsync(CancellationToken _)
    {
        lock (_lock)
        {
            try
            {
                _last = Read();
                _hasWarned = false;
            }
            catch (Exception e) when (e is ChronikStartException or ObjectDisposedException)
            {
                if (!_hasWarned) _warn($"The client {_name} keeps its former login: {e.Message}");
                _hasWarned = true;
            }

            return Task.FromResult(_last);
        }
    }

    private ChronikLogin Read()
    {
        if (_userInCode is not null && _passwordInCode is not null) return _last;
        ChronikClientOptions now = new();
        OptionTable table = OptionTable.Of(now);
        foreach (string key in (string[])[nameof(now.BootstrapServers), nameof(now.User), nameof(now.Password)])
            if (_configuration.GetSection(_name)[key] is { } value) table.Set(key, value, key);
        if (_configuration.GetConnectionString(_name) is { } text) ConnectionString.Read(text, now);
        if ((_userInCode ?? now.User, _passwordInCode ?? now.Password) is not ({ } user, { } password))
            throw new ChronikStartException("The configuration has no User or no Password now.");

        // The client stays with its brokers, and they must not get the password for another cluster.
        bool isSameCluster = _servers.Length == 0 || BrokerSocket.Split(now.BootstrapServers).Intersect(_servers).Any();
        return isSameCluster
            ? ChronikLogin.WithPassword(user, password)
            : throw new ChronikStartException("The configuration names other brokers now, which needs a restart.");
    }

    /// <summary>Not a record, whose text would show the password.</summary>
    internal sealed class Values(ChronikClientOptions options)
    {
        public string Servers { get; } = options.BootstrapServers;

        public string? User { get; } = options.User;

        public string? Password { get; } = options.Password;
    }
}
