package com.alibaba.nacos.common.utils;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;

/**
 * Replaces a class that the login of nacos-client-basic 3.2.1 needs and nacos-client 3.3.0 has dropped. Delete this file
 * when pom.xml uses the modules of 3.3.0.
 */
public final class JacksonUtils {

    private JacksonUtils() {
    }

    public static JsonNode toObj(String json) throws JsonProcessingException {
        return new ObjectMapper().readTree(json);
    }
}
