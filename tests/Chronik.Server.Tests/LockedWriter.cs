namespace Chronik.Server.Tests;

/// <summary>Writes under the lock that readers take.</summary>
internal sealed class LockedWriter(StringWriter inner) : TextWriter
{
    public override System.Text.Encoding Encoding => inner.Encoding;

    public override void Write(char value)
    {
        lock (inner) inner.Write(value);
    }

    public override void Write(string? value)
    {
        lock (inner) inner.Write(value);
    }

    public override void WriteLine(string? value)
    {
        lock (inner) inner.WriteLine(value);
    }
}
