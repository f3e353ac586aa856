using System.Buffers;

namespace Pico.Server.Proxy.Wire;

/// <summary>
/// The trailers behind the last chunk, with the empty line that ends them. A trailer may be anything that the proxy does not act on in a head: recipients
/// that merge trailers into the headers must not find framing, routing or the client's address in them (RFC 9110 6.5.1).
/// </summary>
internal static class TrailerSection
{
    /// <summary>True if all of <paramref name="section"/> can be passed on as it is.</summary>
    public static bool IsPlain(in ReadOnlySequence<byte> section)
    {
        var fields = new HeaderList();
        var bytes = section.IsSingleSegment ? section.FirstSpan : section.ToArray();
        if (fields.Parse(bytes, 0) != HeadStatus.Complete)
            return false;

        foreach (ref readonly var field in fields.Fields)
        {
            if (!Passes(field.Known))
                return false;
        }

        return true;
    }

    /// <summary>True if a response's <paramref name="section"/> is not malformed.</summary>
    public static bool CanBeParsed(in ReadOnlySequence<byte> section)
    {
        ReadOnlySpan<byte> bytes = section.ToArray();
        return TryParse(ref bytes, new HeaderList());
    }

    /// <summary>Parses a response's <paramref name="section"/>, which becomes the plain form if it was another. False if it is malformed.</summary>
    public static bool TryParse(ref ReadOnlySpan<byte> section, HeaderList fields)
    {
        if (fields.Parse(section, 0) == HeadStatus.Complete)
            return true;
        section = HeadNormalizer.Normalize(section, hasStatusLine: false);
        return fields.Parse(section, 0) == HeadStatus.Complete;
    }

    /// <summary>True if <paramref name="field"/> may stand in trailers; a response's others are left out.</summary>
    public static bool Passes(KnownHeader field) => field is KnownHeader.Other or KnownHeader.Date;

    /// <summary>Writes what a response's <paramref name="section"/>, which can be parsed, has for the client.</summary>
    public static void Write(IBufferWriter<byte> output, in ReadOnlySequence<byte> section)
    {
        var fields = new HeaderList();
        ReadOnlySpan<byte> bytes = section.ToArray();
        TryParse(ref bytes, fields);
        foreach (ref readonly var field in fields.Fields)
        {
            if (Passes(field.Known))
                output.Write(bytes[field.Start..field.End(bytes)]);
        }

        output.Write("\r\n"u8);
    }
}
