using System.Security.Cryptography;
using System.Text;
using Chronik.Security;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>The authorities of the option CaPem or CaFile. The file is read again for each connection. Thread-safe.</summary>
internal sealed class TrustedAuthorities
{
    private readonly Lock _lock = new();
    private readonly string? _file;
    private byte[] _content = [];
    private TrustStore? _trusted;
    private bool _hasWarned;

    /// <exception cref="ChronikStartException">The option cannot be used.</exception>
    public TrustedAuthorities(ChronikConnectionOptions options)
    {
        Option = options switch
        {
            { CaFile: { } path } => $"CaFile = {path}",
            { CaPem: not null } => "CaPem",
            _ => "CaPem or CaFile",
        };
        if (options is { CaPem: null, CaFile: null }) return;
        if (options.CaPem?.Contains("-----BEGIN ", StringComparison.Ordinal) == false)
            throw new ChronikStartException("CaPem has no certificate: set it to the text of a PEM file.");
        try
        {
            if (options.CaFile is { } file) _file = Path.GetFullPath(file); // The working folder may change.
            Take(_file is null ? Encoding.UTF8.GetBytes(options.CaPem!) : ReplaceableFile.ReadAllBytes(_file));
        }
        catch (Exception e) when (IsUnusable(e))
        {
            throw new ChronikStartException($"{Option} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>The option that sets the authorities, for messages.</summary>
    public string Option { get; }

    /// <summary>Null for those of the operating system. While the file is missing or damaged, its former authorities stay.</summary>
    public TrustStore? Read(Action<string>? warn)
    {
        if (_file is null) return _trusted;
        lock (_lock)
        {
            try
            {
                // Comparing times would miss a link that points to another file, which is how Kubernetes updates a secret.
                byte[] content = ReplaceableFile.ReadAllBytes(_file);
                if (!content.AsSpan().SequenceEqual(_content)) Take(content);
                _hasWarned = false;
            }
            catch (Exception e) when (IsUnusable(e))
            {
                if (!_hasWarned) warn?.Invoke($"{Option} cannot be used, so its former authorities stay: {e.Message}");
                _hasWarned = true;
            }

            return _trusted;
        }
    }

    private static bool IsUnusable(Exception failure) =>
        failure is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException;

    private void Take(byte[] content)
    {
        _trusted = CertificateFile.ReadTrusted(content, password: null, skipped: _ => { });
        _content = content;
    }
}
