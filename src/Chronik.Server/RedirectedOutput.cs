using System.Text;

namespace Chronik.Server;

/// <summary>Output and errors that go to a file or a pipe. On Windows, .NET would write them in the system's code page.</summary>
internal static class RedirectedOutput
{
    public static void UseUtf8()
    {
        if (Console.IsOutputRedirected) Console.SetOut(WriterFor(Console.OpenStandardOutput()));
        if (Console.IsErrorRedirected) Console.SetError(WriterFor(Console.OpenStandardError()));
    }

    private static StreamWriter WriterFor(Stream stream) =>
        new(stream, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)) { AutoFlush = true };
}
